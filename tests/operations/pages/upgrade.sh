# upgrade.system.test.ts follows this page with two builds, and under load.
secured 800{1..3}
cluster 3
export THEMIS_URL=https://127.0.0.1:8001
eventually themisdb doctor
for block in 1 2 3; do run $block; done
shows 'The cluster version is'
