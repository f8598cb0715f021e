import static java.nio.charset.StandardCharsets.UTF_8;

import org.apache.mesos.Executor;
import org.apache.mesos.ExecutorDriver;
import org.apache.mesos.MesosExecutorDriver;
import org.apache.mesos.Protos.*;

/** An executor that tells its scheduler about each callback. */
final class Reporter implements Executor {
    String error;

    public static void main(String[] arguments) {
        System.exit(new MesosExecutorDriver(new Reporter()).run().getNumber());
    }

    @Override
    public void registered(ExecutorDriver driver, ExecutorInfo executor, FrameworkInfo framework, SlaveInfo agent) {
        say(driver, "registered " + executor.getExecutorId().getValue() + " of " + framework.getUser() + "@"
            + framework.getHostname() + " on port " + agent.getPort());
    }

    @Override
    public void reregistered(ExecutorDriver driver, SlaveInfo agent) {
        say(driver, "reregistered");
    }

    /** The agent is away, so this update has to wait for it. */
    @Override
    public void disconnected(ExecutorDriver driver) {
        driver.sendStatusUpdate(status(TaskID.newBuilder().setValue("second").build(), TaskState.TASK_FINISHED).build());
    }

    @Override
    public void launchTask(ExecutorDriver driver, TaskInfo task) {
        driver.sendStatusUpdate(status(task.getTaskId(), TaskState.TASK_RUNNING).setData(task.getData()).build());
    }

    @Override
    public void killTask(ExecutorDriver driver, TaskID task) {
        driver.sendStatusUpdate(status(task, TaskState.TASK_KILLED).build());
    }

    @Override
    public void frameworkMessage(ExecutorDriver driver, byte[] data) {
        String text = new String(data, UTF_8);
        say(driver, "heard " + text);
        if (text.equals("stop")) {
            driver.stop();
        }
    }

    /** Like Spark's executor, it leaves its end to the driver. */
    @Override
    public void shutdown(ExecutorDriver driver) {
        System.out.println("told to shut down");
    }

    @Override
    public void error(ExecutorDriver driver, String message) {
        error = message;
        System.err.println(message);
    }

    private static void say(ExecutorDriver driver, String text) {
        driver.sendFrameworkMessage(text.getBytes(UTF_8));
    }

    private static TaskStatus.Builder status(TaskID task, TaskState state) {
        return TaskStatus.newBuilder().setTaskId(task).setState(state);
    }
}
