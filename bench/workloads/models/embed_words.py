"""Embeds the lines of standard input with WordLlama, and writes each vector of 256 components as a line of a file."""

import pathlib
import sys

import numpy
import wordllama

model = wordllama.WordLlama.load(cache_dir=pathlib.Path(wordllama.__file__).parent, disable_download=True)
vectors = model.embed(sys.stdin.read().splitlines(), norm=True)
numpy.savetxt(sys.argv[1], vectors, fmt="[" + ",".join(["%.8g"] * 256) + "]")
