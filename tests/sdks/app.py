"""Draws a number and makes three assertions. With the argument `fail`, the first one fails."""
import sys

from antithesis.assertions import always, sometimes  # type: ignore
from antithesis.random import get_random  # type: ignore

number: int = get_random()
print("draw", number)
always(sys.argv[1] != "fail", "the balance is never negative", {"draw": str(number)})
sometimes(number % 2 == 0, "the draw is even", {})
if len(sys.argv) > 2:
    sometimes(True, "a refund happens", {})
