"""A documented path of some functions and their results. It has no code of its own."""

from p2p_labeldp.api.cluster_account import DEFAULT_COALITION, AccountResult, account
from p2p_labeldp.api.comparison import compare
from p2p_labeldp.api.measurement import SIZES, measure
from p2p_labeldp.api.planning import PlanResult, plan
from p2p_labeldp.api.simulated import Simulated
from p2p_labeldp.api.simulation import Engine, simulate
from p2p_labeldp.measuring.result import MeasureResult

__all__ = ["DEFAULT_COALITION", "SIZES", "AccountResult", "Engine", "MeasureResult", "PlanResult", "Simulated"]
__all__ += ["account", "compare", "measure", "plan", "simulate"]
