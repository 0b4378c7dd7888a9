"""Talks to the Java child process, which keeps the keys and reaches the relay."""
