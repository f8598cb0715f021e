// A scheduler that turns its callbacks into lines, which the journeys wait for.

package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/gogo/protobuf/proto"
	"github.com/mesos/mesos-go/api/v0/auth"
	"github.com/mesos/mesos-go/api/v0/auth/sasl"
	_ "github.com/mesos/mesos-go/api/v0/auth/sasl/mech/crammd5"
	_ "github.com/mesos/mesos-go/api/v0/detector/zoo"
	mesos "github.com/mesos/mesos-go/api/v0/mesosproto"
	util "github.com/mesos/mesos-go/api/v0/mesosutil"
	sched "github.com/mesos/mesos-go/api/v0/scheduler"
)

var executorID = util.NewExecutorID("echo")

type scheduler struct {
	driver sched.SchedulerDriver
	events chan string
	offers chan *mesos.Offer
}

func start(master string, id *mesos.FrameworkID, credential *mesos.Credential) *scheduler {
	s := &scheduler{events: make(chan string, 1000), offers: make(chan *mesos.Offer, 1000)}
	info := &mesos.FrameworkInfo{Id: id, User: proto.String("root"), Name: proto.String("go"), Checkpoint: proto.Bool(true)}
	if credential != nil {
		info.FailoverTimeout = proto.Float64(600)
	}
	driver, err := sched.NewMesosSchedulerDriver(sched.DriverConfig{
		Scheduler:        s,
		Framework:        info,
		Master:           master,
		Credential:       credential,
		HostnameOverride: "localhost",
		BindingAddress:   loopback,
		WithAuthContext: func(ctx context.Context) context.Context {
			return sasl.WithBindingAddress(auth.WithLoginProvider(ctx, sasl.ProviderName), loopback)
		},
	})
	check(err)
	s.driver = driver
	must(driver.Start())
	return s
}

// A task for the executor in this program.
func task(offer *mesos.Offer) *mesos.TaskInfo {
	program, err := os.Executable()
	check(err)
	resources := []*mesos.Resource{util.NewScalarResource("cpus", 0.25), util.NewScalarResource("mem", 128)}
	task := util.NewTaskInfo("task", util.NewTaskID("task"), offer.SlaveId, resources)
	task.Executor = util.NewExecutorInfo(executorID, util.NewCommandInfo("exec '"+program+"' executor"))
	return task
}

// Skips events until one begins with prefix.
func (s *scheduler) expect(prefix string) {
	deadline := time.After(time.Minute)
	for {
		select {
		case event := <-s.events:
			log.Print("event: ", event)
			if strings.HasPrefix(event, prefix) {
				return
			}
		case <-deadline:
			log.Fatal("no event: ", prefix)
		}
	}
}

func (s *scheduler) echo(agent *mesos.SlaveID, text string) {
	must(s.driver.SendFrameworkMessage(executorID, agent, text))
	s.expect("message " + strings.ToUpper(text))
}

func (s *scheduler) Registered(sched.SchedulerDriver, *mesos.FrameworkID, *mesos.MasterInfo) {
	s.events <- "registered"
}

func (s *scheduler) Reregistered(sched.SchedulerDriver, *mesos.MasterInfo) {
	s.events <- "reregistered"
}

func (s *scheduler) Disconnected(sched.SchedulerDriver) {
	s.events <- "disconnected"
}

func (s *scheduler) ResourceOffers(_ sched.SchedulerDriver, offers []*mesos.Offer) {
	for _, offer := range offers {
		s.offers <- offer
	}
}

func (s *scheduler) OfferRescinded(sched.SchedulerDriver, *mesos.OfferID) {
	s.events <- "rescinded"
}

func (s *scheduler) StatusUpdate(_ sched.SchedulerDriver, status *mesos.TaskStatus) {
	s.events <- fmt.Sprint(status.GetState(), " ", status.GetMessage())
}

func (s *scheduler) FrameworkMessage(_ sched.SchedulerDriver, _ *mesos.ExecutorID, _ *mesos.SlaveID, text string) {
	s.events <- "message " + text
}

func (s *scheduler) SlaveLost(sched.SchedulerDriver, *mesos.SlaveID) {
	s.events <- "agent lost"
}

func (s *scheduler) ExecutorLost(_ sched.SchedulerDriver, _ *mesos.ExecutorID, _ *mesos.SlaveID, status int) {
	s.events <- fmt.Sprint("executor lost ", status)
}

func (s *scheduler) Error(_ sched.SchedulerDriver, text string) {
	s.events <- "error " + text
}
