sysbench --version | cut -d ' ' -f 2
for step in prepare run cleanup; do
  sysbench oltp_read_write --db-driver=pgsql --pgsql-host="$PGHOST" --pgsql-port="$PGPORT" --pgsql-user="$PGUSER" \
    --pgsql-db="$PGDATABASE" --table-size=1000 --rand-type=uniform --threads=2 --events=100 --time=0 $step |
    sed -n '/total number of events\|FATAL/p'
done
