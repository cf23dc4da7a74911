"""Runs nginx with settings from ``configs/deploy``."""

import re


def nginx_command(settings, folder):
    """Returns the command for one process, with ``settings`` in its block ``http`` and its files in ``folder``.

    Its block ``events`` is the one that the comment in the sample asks for.
    """
    events = re.search(r"events \{.*\}", settings)[0]
    folders = "".join(f"{one}_temp_path {one};" for one in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    file = folder / "nginx.conf"
    file.write_text(
        f"daemon off; master_process off; pid pid; {events} http {{ access_log off; {folders}\n{settings} }}"
    )
    return ["nginx", "-p", folder, "-e", "stderr", "-c", file]
