"""Runs clients that were written for Flower."""
