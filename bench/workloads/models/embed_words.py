"""Embeds the lines of standard input with WordLlama, and writes each vector as a line of a file.

The arguments are that file and the dimension, 256 or 768. The model has 256 components. A longer vector has those of the
text and of its two halves, because a model with 768 would take a hundred times as long.
"""

import pathlib
import sys

import numpy
import wordllama

model = wordllama.WordLlama.load(cache_dir=pathlib.Path(wordllama.__file__).parent, disable_download=True)
texts = sys.stdin.read().splitlines()
vectors = model.embed(texts, norm=True)
if sys.argv[2] == "768":
    words = [text.split() for text in texts]
    first = [" ".join(each[: (len(each) + 1) // 2]) for each in words]
    second = [" ".join(each[len(each) // 2 :]) for each in words]
    vectors = numpy.hstack([vectors, model.embed(first, norm=True), model.embed(second, norm=True)]) / 3**0.5
numpy.savetxt(sys.argv[1], vectors, fmt="[" + ",".join(["%.8g"] * vectors.shape[1]) + "]")
