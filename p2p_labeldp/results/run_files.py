"""Names of the files that only some runs have. They can be found and checked without the code that reads them."""

COLUMNS = "columns.json"
MODEL = "model.npz"
MAX_MODEL_BYTES = 4 << 30
"""Maximum size of a model's unpacked arrays. A random forest of half a million rows needs a tenth of it."""
PEERS = "peers.csv"
README = "README.txt"
