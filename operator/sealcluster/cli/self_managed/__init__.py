"""Clusters that an operator inside them manages: the command line hands them over, speaks to that operator, and takes them back."""
