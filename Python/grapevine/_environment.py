"""The environment of a started agent, without the variables that systemd has set for the application.

With NOTIFY_SOCKET, for example, an agent that leaves would tell systemd that the application is stopping.
"""

import os
import re

# From "Environment variables in spawned processes" in systemd.exec(5). The variables that describe the user
# and the machine remain, such as PATH, HOME, LANG and XDG_RUNTIME_DIR.
_OF_UNIT: re.Pattern[str] = re.compile(
    r"NOTIFY_SOCKET|FDSTORE|WATCHDOG_(PID|USEC)|LISTEN_(FDS|FDNAMES|PID|PIDFDID)|REMOTE_(ADDR|PORT)"
    r"|(MAIN|MANAGER)PID(FDID)?|SYSTEMD_EXEC_PID|PIDFILE|INVOCATION_ID|DEBUG_INVOCATION"
    r"|JOURNAL_STREAM|LOG_NAMESPACE|(MEMORY|CPU|IO)_PRESSURE_(WATCH|WRITE)"
    r"|(MONITOR_)?(SERVICE_RESULT|EXIT_CODE|EXIT_STATUS)|MONITOR_(INVOCATION_ID|UNIT)"
    r"|TRIGGER_(UNIT|PATH|TIMER_REALTIME_USEC|TIMER_MONOTONIC_USEC)"
    r"|(RUNTIME|STATE|CACHE|LOGS|CONFIGURATION|CREDENTIALS)_DIRECTORY")


def for_agent(options: str) -> dict[str, str]:
    """Returns the variables. It keeps a directory that the options name, as in $CREDENTIALS_DIRECTORY/key."""
    named: list[str] = re.findall(r"\$\{?(\w+_DIRECTORY)\b", options)
    return {
        name: value for name, value in dict(os.environ).items()
        if name in named or not _OF_UNIT.fullmatch(name)}
