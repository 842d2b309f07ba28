"""Decisions about applications and add-ons: what they are made from, whose their objects are, and what a change does. Pure."""
