"""Keeps public sums from showing single samples."""
