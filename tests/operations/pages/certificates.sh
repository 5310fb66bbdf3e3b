prints 'shown once' themisdb secure --cluster shop 127.0.0.1:8081 127.0.0.1:8082 127.0.0.1:8083
passphrase=$(secret)
for lines in 1:1 1:2 1:3 1:4 4:1 4:2; do run $lines <<<"$passphrase"; done
for n in 1 2 3; do cd shop/node$n && themisdb start --config themis.yaml && cd ../..; done
export THEMIS_CERTS=shop/admin THEMIS_URL=https://127.0.0.1:8081
eventually themisdb user list
run 2
shows revoked

mkdir -p hsm/tokens && cd hsm
echo "directories.tokendir = $PWD/tokens" >softhsm.conf
export SOFTHSM2_CONF=$PWD/softhsm.conf
softhsm2-util --init-token --free --label themis --pin 1234 --so-pin 5678
run 3
[ -f shop/ca/root.crt ] && [ ! -f shop/ca/root.key ]
