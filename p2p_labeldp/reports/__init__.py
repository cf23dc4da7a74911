"""Tables, web pages and plots of results and events.

- ``terminal``: the answers that commands print, and their layout
- ``html``: the report page of one or several runs
- ``dashboard``: the live page of a running round
- ``plots``: the style and the files of figures for papers; ``fonts``: the fonts for a user's letters in them
- ``profile_plot``: the figure of an ``Accountant``, delta against epsilon
- ``size_plots``: the figures of ``measure``; ``epsilon_panel``, ``score_panel``, ``size_axes``: their parts;
  ``size_bands``: their values
- ``compared_scores``: which scores a comparison shows, and how many trials each mean has
- ``curve_lines``, ``curves_plot``: the lines of a comparison at several epsilons, and their figure
- ``sweep_answer``, ``sweep_plot``: the printed means and advice of a sweep, and its figure
- ``sweep_table``, ``sweep_score_panel``: the rows and columns of those means, and the panel of one score
- ``sweep_names``, ``sweep_scores``: what both call a setting, and which scores they show
- ``adversary_view``: what a party, or a coalition, saw of a round
- ``shares``: how common each class is, and among whom
- ``summary``: whether the model is of use, and how the round went, in the words that all of them show
- ``feature_effects``: of which columns the model understates the effect
- ``run_differences``: the settings and costs that tell several runs apart
- ``privacy_answer``: "How private are the labels?" in words
- ``losses``: members, clusters and labels that a round lost; ``loss_advice``: what would save them in a simulation
- ``explanations``, ``result_warnings``: guarantees in plain language, and the warnings that belong to a result
- ``chances``: how often a guess or a test of one label can be right, for every text that says so
- ``measurements``: a measured epsilon in words; ``failed_checks``: what each failed check of an audit has found
"""
