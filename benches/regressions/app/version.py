"""Says which version of the application this is. The benchmark rewrites this file."""
FIXED = False
LATER_START = False
ADDED_TEST = False
ADDED_QUERY = False
