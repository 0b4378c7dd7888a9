"""Trains and tests PyTorch networks. It is imported late, because Flower clients need no PyTorch."""
