import static java.nio.charset.StandardCharsets.UTF_8;
import static org.apache.mesos.Protos.Status.*;
import static org.apache.mesos.Protos.TaskState.*;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.apache.mesos.MesosExecutorDriver;
import org.apache.mesos.MesosNativeLibrary;
import org.apache.mesos.MesosSchedulerDriver;
import org.apache.mesos.Protos.*;
import org.apache.mesos.SchedulerDriver;
import org.apache.mesos.protobuf.ByteString;

/**
 * Uses every native and every callback of the jar 1.4.3, against the master that its argument names. For each fault it
 * prints a line, and waits for one in return.
 */
final class Journey {
    private static final BufferedReader INPUT = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    private static final Filters AT_ONCE = Filters.newBuilder().setRefuseSeconds(0).build();
    private static final FrameworkInfo FRAMEWORK =
        FrameworkInfo.newBuilder().setUser("").setName("journey").setCheckpoint(true).setFailoverTimeout(600).build();
    private static final ExecutorID EXECUTOR = ExecutorID.newBuilder().setValue("reporter").build();

    private final Callbacks callbacks = new Callbacks();
    private final MesosSchedulerDriver driver;
    private final boolean acknowledges;
    private SlaveID agent;

    private Journey(FrameworkInfo framework, String master, boolean acknowledges, Credential credential) {
        this.acknowledges = acknowledges;
        driver = new MesosSchedulerDriver(callbacks.scheduler, framework, master, acknowledges, credential);
    }

    public static void main(String[] arguments) throws Exception {
        String master = arguments[0];
        refuseWrongSettings(master);
        Callbacks.same(MesosNativeLibrary.version().minor, 11L);

        var first = new Journey(FRAMEWORK, master, false, Callbacks.ANN);
        FrameworkID id = first.register();
        first.launchInEveryWay();
        first.outlastTheAgentAndTheLeader();
        Callbacks.same(first.driver.stop(true), DRIVER_STOPPED);
        Callbacks.same(first.driver.join(), DRIVER_STOPPED);

        var second = new Journey(FRAMEWORK.toBuilder().setId(id).build(), master, true, Callbacks.ANN);
        Callbacks.same(second.register(), id);
        second.agent = first.agent;
        second.loseAnExecutorAndTearDown();

        new Journey(FRAMEWORK, master, true, Callbacks.ANN).loseTheAgent();
        // The last driver is still running, which must not keep the JVM alive.
    }

    private static void refuseWrongSettings(String master) throws Exception {
        var nowhere = new Journey(FRAMEWORK, "no such host", true, Callbacks.ANN);
        Callbacks.same(nowhere.driver.start(), DRIVER_ABORTED);
        nowhere.callbacks.expectError("expected `HOST:PORT`");
        var finalize = MesosSchedulerDriver.class.getDeclaredMethod("finalize");
        finalize.setAccessible(true);
        finalize.invoke(nowhere.driver);
        Callbacks.same(nowhere.driver.reviveOffers(), DRIVER_STOPPED);

        var stranger = new Journey(FRAMEWORK, master, true, Callbacks.ANN.toBuilder().setSecret("wrong").build());
        Callbacks.same(stranger.driver.run(), DRIVER_ABORTED);
        stranger.callbacks.expectError("401");

        var reporter = new Reporter();
        var outside = new MesosExecutorDriver(reporter);
        Callbacks.same(outside.abort(), DRIVER_NOT_STARTED);
        Callbacks.same(outside.run(), DRIVER_ABORTED);
        Callbacks.check(reporter.error.contains("started by an agent"), reporter.error);
        finalize = MesosExecutorDriver.class.getDeclaredMethod("finalize");
        finalize.setAccessible(true);
        finalize.invoke(outside);
        Callbacks.same(outside.join(), DRIVER_STOPPED);
    }

    private FrameworkID register() throws Exception {
        Callbacks.same(driver.start(), DRIVER_RUNNING);
        return callbacks.next("registered", FrameworkID.class);
    }

    private void launchInEveryWay() throws Exception {
        driver.declineOffer(offer(), Filters.newBuilder().setRefuseSeconds(3600).build());
        driver.requestResources(List.of(Request.getDefaultInstance()));
        driver.suppressOffers();
        driver.reviveOffers();
        driver.launchTasks(offer(), List.of(task("first")), AT_ONCE);
        String hostname = Files.readString(Path.of("/proc/sys/kernel/hostname")).trim();
        expectMessage("registered reporter of " + System.getProperty("user.name") + "@" + hostname + " on port 5051");
        Callbacks.same(update("first", TASK_RUNNING).getData(), task("first").getData());

        driver.launchTasks(List.of(offer()), List.of(task("second")), AT_ONCE);
        update("second", TASK_RUNNING);
        var launch = Offer.Operation.newBuilder().setType(Offer.Operation.Type.LAUNCH);
        OfferID offer = offer();
        launch.getLaunchBuilder().addTaskInfos(task("third"));
        driver.acceptOffers(List.of(offer), List.of(launch.build()), AT_ONCE);
        update("third", TASK_RUNNING);

        driver.sendFrameworkMessage(EXECUTOR, agent, "你好 🏃".getBytes(UTF_8));
        expectMessage("heard 你好 🏃");
        expectException(NullPointerException.class, () -> driver.killTask(null));
        expectException(NullPointerException.class, () -> driver.reconcileTasks(Arrays.asList((TaskStatus) null)));
    }

    private void outlastTheAgentAndTheLeader() throws Exception {
        OfferID held = offer();
        ask("restart the agent");
        update("second", TASK_FINISHED);
        Callbacks.same(callbacks.next("offerRescinded", OfferID.class), held);

        ask("kill the leader");
        callbacks.next("disconnected", SchedulerDriver.class);
        Callbacks.same(callbacks.next("reregistered", MasterInfo.class).getPort(), 5050);
        ask("wait for the agent");
        driver.killTask(task("third").getTaskId());
        update("third", TASK_KILLED);
    }

    private void loseAnExecutorAndTearDown() throws Exception {
        TaskStatus known = TaskStatus.newBuilder().setTaskId(task("first").getTaskId()).setState(TASK_STAGING).build();
        driver.reconcileTasks(List.of(known));
        Callbacks.same(update("first", TASK_RUNNING).getReason(), TaskStatus.Reason.REASON_RECONCILIATION);
        expectException(IllegalStateException.class, () -> driver.acknowledgeStatusUpdate(known));

        // What is sent just before `stop` and the exit of the process still arrives.
        driver.sendFrameworkMessage(EXECUTOR, agent, "stop".getBytes(UTF_8));
        expectMessage("heard stop");
        Callbacks.same(callbacks.next("executorLost", Integer.class), DRIVER_STOPPED.getNumber() << 8);
        update("first", TASK_FAILED);

        driver.launchTasks(offer(), List.of(task("fourth")), AT_ONCE);
        update("fourth", TASK_RUNNING);
        callbacks.failing = "frameworkMessage";
        driver.sendFrameworkMessage(EXECUTOR, agent, new byte[0]);
        Callbacks.same(driver.join(), DRIVER_ABORTED);
        Callbacks.same(driver.abort(), DRIVER_ABORTED);
        Callbacks.same(driver.stop(), DRIVER_ABORTED);
        ask("see the executor end");
    }

    private void loseTheAgent() throws Exception {
        register();
        offer();
        ask("remove the agent " + agent.getValue());
        Callbacks.same(callbacks.next("slaveLost", SlaveID.class), agent);
    }

    private OfferID offer() throws Exception {
        Offer offer = (Offer) callbacks.next("resourceOffers", List.class).get(0);
        agent = offer.getSlaveId();
        return offer.getId();
    }

    private TaskInfo task(String name) {
        var executor = ExecutorInfo.newBuilder().setExecutorId(EXECUTOR);
        executor.getCommandBuilder().setValue("exec java -Xshare:auto -XX:TieredStopAtLevel=1 -Xcheck:jni Reporter")
            .getEnvironmentBuilder().addVariablesBuilder()
            .setName("CLASSPATH").setValue(System.getProperty("java.class.path"));
        var task = TaskInfo.newBuilder().setName(name).setSlaveId(agent).setExecutor(executor);
        task.setData(ByteString.copyFrom(new byte[1 << 20])).getTaskIdBuilder().setValue(name);
        task.addResourcesBuilder().setName("cpus").setType(Value.Type.SCALAR).getScalarBuilder().setValue(0.1);
        task.addResourcesBuilder().setName("mem").setType(Value.Type.SCALAR).getScalarBuilder().setValue(256);
        return task.build();
    }

    /** Skips other updates, since any update may come twice. The next of a task comes only after the acknowledgement. */
    private TaskStatus update(String task, TaskState state) throws Exception {
        while (true) {
            TaskStatus status = callbacks.next("statusUpdate", TaskStatus.class);
            System.err.println(status.getTaskId().getValue() + " " + status.getState() + " " + status.getMessage());
            if (!acknowledges) {
                Callbacks.same(driver.acknowledgeStatusUpdate(status), DRIVER_RUNNING);
            }
            if (status.getTaskId().getValue().equals(task) && status.getState() == state) {
                return status;
            }
        }
    }

    private void expectMessage(String text) throws Exception {
        Callbacks.same(new String(callbacks.next("frameworkMessage", byte[].class), UTF_8), text);
    }

    private static void expectException(Class<?> wanted, Runnable call) {
        try {
            call.run();
        } catch (RuntimeException thrown) {
            Callbacks.same(thrown.getClass(), wanted);
            return;
        }
        throw new AssertionError("no " + wanted);
    }

    private static void ask(String request) throws IOException {
        System.out.println(request);
        Callbacks.same(INPUT.readLine(), "done");
    }
}
