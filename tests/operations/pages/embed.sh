skip 1:1 'The test suite has built everything.'
run 1:2 examples/ "$root/examples/" /tmp/library library
shows Dune
