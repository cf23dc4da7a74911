"""Reads a file of any kind as a table of texts.

- ``table_files``: the way in; ``file_kinds`` unpacks a file, and ``csv_reader``, ``workbooks`` and ``statistics_files``
  read it; ``encodings`` says what to write for ``--encoding``, and ``records`` collects its lines
- ``arrow_files`` unpacks Parquet and Feather, after ``arrow_sizes`` has found their size in their ``footers``
- ``pipes`` keeps what a first look has read from a pipe
- ``table_layout`` finds the header, ``header_evidence`` tells it from a person's row, and ``other_lines`` removes
  totals and footnotes
- ``hidden_cells`` finds the rows and columns that a workbook hides, and ``sheet_surveys`` its size and its percentages
"""
