export PATH=$PROGRAMS/airflow/bin:$PATH AIRFLOW_HOME=$PWD AIRFLOW__CORE__LOAD_EXAMPLES=false
export AIRFLOW__DATABASE__SQL_ALCHEMY_CONN=${DATABASE_URL/postgres:/postgresql:}
python -c "from importlib.metadata import version; print(version('apache-airflow'))"
mkdir dags
cat >dags/sums.py <<EOF
from airflow.sdk import DAG, task

@task
def double(n):
    return 2 * n

with DAG("sums"):
    double(double(1))
EOF
{ airflow db migrate && airflow dags test sums; } >log 2>&1 || { tail -n 40 log; exit 1; }
psql -X -c 'SELECT state FROM dag_run' -c 'SELECT task_id, value FROM xcom ORDER BY 1'
