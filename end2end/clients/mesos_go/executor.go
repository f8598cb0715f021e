// An executor that reports what happens to it in updates of its task, and answers messages in capitals.

package main

import (
	"log"
	"os"
	"strings"

	exec "github.com/mesos/mesos-go/api/v0/executor"
	mesos "github.com/mesos/mesos-go/api/v0/mesosproto"
)

type executor struct {
	task *mesos.TaskID
}

func runExecutor() {
	config := exec.DriverConfig{Executor: &executor{}, HostnameOverride: "localhost", BindingAddress: loopback}
	driver, err := exec.NewMesosExecutorDriver(config)
	check(err)
	must(driver.Run())
}

func (e *executor) report(driver exec.ExecutorDriver, state mesos.TaskState, text string) {
	must(driver.SendStatusUpdate(&mesos.TaskStatus{TaskId: e.task, State: &state, Message: &text}))
}

func (e *executor) Registered(exec.ExecutorDriver, *mesos.ExecutorInfo, *mesos.FrameworkInfo, *mesos.SlaveInfo) {
}

func (e *executor) Reregistered(driver exec.ExecutorDriver, _ *mesos.SlaveInfo) {
	e.report(driver, mesos.TaskState_TASK_RUNNING, "reregistered")
}

func (e *executor) Disconnected(exec.ExecutorDriver) {}

func (e *executor) LaunchTask(driver exec.ExecutorDriver, task *mesos.TaskInfo) {
	e.task = task.TaskId
	e.report(driver, mesos.TaskState_TASK_STARTING, "starting")
	e.report(driver, mesos.TaskState_TASK_RUNNING, "launched")
}

func (e *executor) KillTask(driver exec.ExecutorDriver, _ *mesos.TaskID) {
	e.report(driver, mesos.TaskState_TASK_KILLED, "killed")
}

func (e *executor) FrameworkMessage(driver exec.ExecutorDriver, text string) {
	if text == "exit" {
		os.Exit(3)
	}
	must(driver.SendFrameworkMessage(strings.ToUpper(text)))
}

func (e *executor) Shutdown(exec.ExecutorDriver) {}

func (e *executor) Error(_ exec.ExecutorDriver, text string) {
	log.Fatal(text)
}
