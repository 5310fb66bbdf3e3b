printf 'name,price\npen,1.50\n' >items.csv
skip 1:1 'It needs Drizzle; the test of the first tutorial runs it.'
skip 1:2-3 'They wait for a person.'
run 1:4-5
skip 1:6 'It waits for an agent.'
run 2
shows 'shown once'
