"""A lower bound on epsilon of any mechanism, by an attack that is learned from the mechanism's own rounds.

An attack consists of two data sets that differ in one label, and an event that is more likely on one of them. For
resampling, formulas give the best attack. Of other code we know nothing, so we search: for the member whose label shows
most, for the labels of the others that expose it most, and for a classifier that tells the two data sets apart.

The search tries hundreds of attacks, and the best of so many noisy values is too large. So nothing that it has seen
enters the bound. It returns one attack, which is then counted on fresh rounds. A poor search can thus make the bound
small, but never wrong.

bound         the entry point: runs the search, and counts its event
search        the stages of the search, and how they share the rounds
suspects      finds the members whose labels show most in the reports
other_labels  proposes labels for the other members
scores        fits the functions of the reports that tell two data sets apart
thresholds    turns a score into an event, and predicts its bound
data_sets     two data sets that differ in one label
black_box     runs the mechanism and its ``statistic``, and checks what they return
"""
