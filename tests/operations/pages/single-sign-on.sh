prints 'shown once' themisdb secure --cluster shop 10.0.0.1
"$node" --import "$root/packages/testing/src/ts-register.mjs" --no-warnings --input-type=module --eval "
  import { startTestIssuer } from '$root/packages/testing/src/oidc-issuer.ts';
  const { issuer, tokenWith } = await startTestIssuer();
  console.log(issuer, await tokenWith({ aud: 'themisdb', sub: '7f3a9c52-anna', scope: 'themisdb', amr: ['mfa'] }));
" >issuer &
eventually test -s issuer
read -r issuer ACCESS_TOKEN <issuer
sed "s#https://id.example.com/realms/company#$issuer#" "$page/yaml1" >>shop/node1/themis.yaml
scp -r shop/node1 10.0.0.1:themis
ssh 10.0.0.1 'cd themis && npx themisdb start --config themis.yaml'
export THEMIS_CERTS=shop/admin
cp shop/admin/root.crt .
run 1
shows '"user":"7f3a9c52-anna"'
