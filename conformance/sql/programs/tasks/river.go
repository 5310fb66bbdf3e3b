package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"
)

type Note struct{ N int }

func (Note) Kind() string { return "note" }

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	ctx := context.Background()
	logger := slog.New(slog.NewTextHandler(os.Stdout, &slog.HandlerOptions{Level: slog.LevelError}))
	driver := riverpgxv5.New(must(pgxpool.New(ctx, "")))
	migrator := must(rivermigrate.New(driver, &rivermigrate.Config{Logger: logger}))
	fmt.Println(len(must(migrator.Migrate(ctx, rivermigrate.DirectionUp, nil)).Versions))
	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(func(_ context.Context, job *river.Job[Note]) error {
		if job.Args.N == 3 && job.Attempt == 1 {
			return errors.New("once more")
		}
		return nil
	}))
	queues := map[string]river.QueueConfig{"default": {MaxWorkers: 4}}
	client := must(river.NewClient(driver, &river.Config{Logger: logger, Queues: queues, Workers: workers}))
	completed, _ := client.Subscribe(river.EventKindJobCompleted)
	must(0, client.Start(ctx))
	var batch []river.InsertManyParams
	for n := range 10 {
		batch = append(batch, river.InsertManyParams{Args: Note{n}})
	}
	fmt.Println(len(must(client.InsertMany(ctx, batch))), must(client.InsertManyFast(ctx, batch)))
	unique := &river.InsertOpts{ScheduledAt: time.Now().Add(time.Hour), UniqueOpts: river.UniqueOpts{ByArgs: true}}
	id := must(client.Insert(ctx, Note{10}, unique)).Job.ID
	fmt.Println(must(client.Insert(ctx, Note{10}, unique)).UniqueSkippedAsDuplicate)
	fmt.Println(must(client.JobCancel(ctx, id)).State, must(client.JobRetry(ctx, id)).State)
	// Only the elected leader's scheduler makes this job available.
	must(client.Insert(ctx, Note{11}, &river.InsertOpts{ScheduledAt: time.Now().Add(time.Second)}))
	for range 22 {
		<-completed
	}
	fmt.Println(client.QueuePause(ctx, "default", nil), client.QueueResume(ctx, "default", nil))
	must(client.JobDelete(ctx, id))
	for _, job := range must(client.JobList(ctx, river.NewJobListParams())).Jobs {
		fmt.Println(string(job.EncodedArgs), job.State, job.Attempt, len(job.Errors))
	}
	must(0, client.Stop(ctx))
	must(migrator.Migrate(ctx, rivermigrate.DirectionDown, &rivermigrate.MigrateOpts{TargetVersion: -1}))
}
