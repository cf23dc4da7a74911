"""Tables, web pages and plots of a single run, account or audit, and the layout that all output shares.

``measure``, ``compare`` and ``sweep`` have their own, in ``p2p_labeldp.measuring.output`` and its siblings.

- ``terminal``: the answers that commands print, and their layout
- ``html``: the report page of one or several runs
- ``dashboard``: the live page of a running round
- ``plots``: the style and the files of figures for papers; ``fonts``: the fonts for a user's letters in them
- ``profile_plot``: the figure of an ``Accountant``, delta against epsilon
- ``adversary_view``: what a party, or a coalition, saw of a round
- ``shares``: how common each class is, and among whom
- ``summary``: whether the model is of use, and how the round went, in the words that all of them show
- ``feature_effects``: the odds ratios in words, and the columns whose effect the model can miss
- ``run_differences``: the settings and costs that tell several runs apart
- ``privacy_answer``: "How private are the labels?" in words
- ``losses``: members, clusters and labels that a round lost; ``loss_advice``: what would save them in a simulation
- ``explanations``, ``result_warnings``: guarantees in plain language, and the warnings that belong to a result
- ``chances``: how often a guess or a test of one label can be right, for every text that says so
- ``measurements``: a measured epsilon in words; ``failed_checks``: what each failed check of an audit has found
"""
