themisdb run -- true
run 1 &
eventually shows http://
url=$(grep -o 'http://\S*' "$out")
prints '<!doctype html>' curl -L "$url" -H 'accept: text/html'
skip 2 'It needs an SSH server.'
