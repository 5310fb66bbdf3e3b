for block in 1 2 3; do skip $block 'It needs the tools of gRPC; api-pages.system.test.ts runs these commands.'; done
