"""Ways to run the commands in a test: in this process, in forks, with long deadlines or with recorded traffic."""
