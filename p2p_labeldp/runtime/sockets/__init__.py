"""The real host, on asyncio.

host.py                              connects one state machine to the network, the clock and the disk
held_requests.py                     keeps requests open until there is news for their senders
http/, tls.py, listening.py          signed HTTP requests, optional TLS, and the sockets of servers
event_loop.py, open_files.py         the loop and the limit of open files of a process
stop_signals.py, computer_sleep.py   notice SIGTERM, Ctrl-C and a sleep of the computer
shared_clock.py                      the simulated clock of a local run, as one of its processes sees it
lossy_sender.py                      loses and delays the messages of a local run
node_host.py, node_state.py          the host and the state file of a user's own node
"""
