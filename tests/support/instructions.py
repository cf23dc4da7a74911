"""Records which bytecode instructions a function executes, to show that none of its branches depends on a secret."""

import gc
import sys

_RUNS = 3  # the first runs fill caches


def executed_by(function):
    """Returns the file, function and offset of each instruction of Python code that ``function()`` executes.

    The function is called several times. Code in C has no such instructions, so its branches are not seen.
    """
    return [_record(function) for _ in range(_RUNS)][-1]


def _record(function):
    executed = []

    def trace(frame, event, _argument):
        frame.f_trace = trace  # Python reports instructions only if a frame has this before the next line
        frame.f_trace_opcodes = True
        if event == "opcode":
            executed.append((frame.f_code.co_filename, frame.f_code.co_name, frame.f_lasti))
        return trace

    earlier_tracer = sys.gettrace()  # such as that of coverage
    was_collecting = gc.isenabled()
    gc.disable()  # a collection could run the finalizer of any object
    sys.settrace(trace)
    try:
        function()
    finally:
        sys.settrace(earlier_tracer)
        if was_collecting:
            gc.enable()
    return executed
