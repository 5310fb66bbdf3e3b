version: v2
lint:
  use: [STANDARD]
  # The names of the standard services are fixed.
  ignore: [grpc]
