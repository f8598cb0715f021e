// A framework on both drivers of mesos-go's api/v0.
//
//	framework MASTER [PRINCIPAL SECRET]    plays a journey, and fails if something else happens than it expects
//	framework executor                     is its executor
//
// A line on standard output asks the test to do something to the cluster.
package main

import (
	"bufio"
	"flag"
	"fmt"
	"log"
	"net"
	"os"

	mesos "github.com/mesos/mesos-go/api/v0/mesosproto"
	util "github.com/mesos/mesos-go/api/v0/mesosutil"
)

// Connections to any address on loopback come from this one, so this is where the drivers are called back.
var loopback = net.ParseIP("127.0.0.1")

var answers = bufio.NewScanner(os.Stdin)

func main() {
	flag.Parse()
	check(flag.Set("logtostderr", "true"))
	switch {
	case flag.Arg(0) == "executor":
		runExecutor()
	case flag.NArg() == 1:
		withoutCredentials(flag.Arg(0))
	default:
		principal, secret := flag.Arg(1), flag.Arg(2)
		throughFaults(flag.Arg(0), &mesos.Credential{Principal: &principal, Secret: &secret})
	}
}

func withoutCredentials(master string) {
	s := start(master, nil, nil)
	s.expect("registered")
	offer := <-s.offers
	launch := util.NewLaunchOperation([]*mesos.TaskInfo{task(offer)})
	must(s.driver.AcceptOffers([]*mesos.OfferID{offer.Id}, []*mesos.Offer_Operation{launch}, &mesos.Filters{}))
	s.expect("TASK_RUNNING launched")
	s.echo(offer.SlaveId, "straight to the agent")

	ask("add an account")
	s.expect("error This cluster requires credentials")
	start(master, nil, nil).expect("error This cluster requires credentials")
}

func throughFaults(master string, credential *mesos.Credential) {
	first := start(master, nil, credential)
	first.expect("registered")
	declined, now := <-first.offers, 0.0
	must(first.driver.DeclineOffer(declined.Id, &mesos.Filters{RefuseSeconds: &now}))
	offer := <-first.offers
	must(first.driver.LaunchTasks([]*mesos.OfferID{offer.Id}, []*mesos.TaskInfo{task(offer)}, &mesos.Filters{}))
	first.expect("TASK_RUNNING launched")
	first.echo(offer.SlaveId, "through the master")

	ask("restart the agent")
	first.expect("TASK_RUNNING reregistered")
	ask("kill the leader")
	first.expect("reregistered")
	ask("wait for the agent")
	first.echo(offer.SlaveId, "through the new leader")

	second := start(master, offer.FrameworkId, credential)
	second.expect("registered")
	first.expect("error Framework failed over")
	must(second.driver.ReconcileTasks(nil))
	second.expect("TASK_RUNNING Reconciliation")
	must(second.driver.KillTask(util.NewTaskID("task")))
	second.expect("TASK_KILLED killed")
	must(second.driver.SendFrameworkMessage(executorID, offer.SlaveId, "exit"))
	second.expect("executor lost 768")
	must(second.driver.Stop(false))
}

func ask(request string) {
	fmt.Println(request)
	if !answers.Scan() {
		log.Fatal("no answer to: ", request)
	}
}

func must(_ mesos.Status, err error) {
	check(err)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
