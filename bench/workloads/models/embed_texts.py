"""Embeds the lines of standard input with all-MiniLM-L6-v2, and writes 384 32-bit floats for each to a file."""

import sys

import numpy
import onnxruntime
from huggingface_hub import hf_hub_download
from tokenizers import Tokenizer

# The ONNX export of sentence-transformers/all-MiniLM-L6-v2.
MODEL = "Xenova/all-MiniLM-L6-v2"
BATCH = 64

tokenizer = Tokenizer.from_file(hf_hub_download(MODEL, "tokenizer.json"))
tokenizer.enable_padding()
options = onnxruntime.SessionOptions()
options.intra_op_num_threads = 1
session = onnxruntime.InferenceSession(hf_hub_download(MODEL, "onnx/model.onnx"), options)

texts = sys.stdin.read().splitlines()
vectors = numpy.zeros((len(texts), 384), dtype="<f4")
# Texts of similar length need little padding.
order = sorted(range(len(texts)), key=lambda i: len(texts[i]))
for start in range(0, len(order), BATCH):
    rows = order[start : start + BATCH]
    encoded = tokenizer.encode_batch([texts[i] for i in rows])
    ids = numpy.array([each.ids for each in encoded])
    mask = numpy.array([each.attention_mask for each in encoded])
    inputs = {"input_ids": ids, "attention_mask": mask, "token_type_ids": numpy.zeros_like(ids)}
    sums = (session.run(None, inputs)[0] * mask[:, :, None]).sum(axis=1)
    vectors[rows] = sums / numpy.linalg.norm(sums, axis=1, keepdims=True)
vectors.tofile(sys.argv[1])
