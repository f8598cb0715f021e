package org.apache.mesos;

import java.util.Collection;
import org.apache.mesos.Protos.*;

/**
 * The fields and natives that this class has in the jar 1.11, which no package of Debian or PyPI contains. It precedes
 * the jar 1.4.3 on the class path.
 */
public final class MesosSchedulerDriver implements SchedulerDriver {
    static {
        MesosNativeLibrary.load();
    }

    /** The library takes nothing from a message but its bytes. */
    public record OfferConstraints(byte[] toByteArray) {}

    private final Scheduler scheduler;
    private final FrameworkInfo framework;
    private final Collection<String> suppressedRoles;
    private final String master;
    private final boolean implicitAcknowledgements = true;
    private final Credential credential;
    private long __scheduler;
    private long __driver;

    public MesosSchedulerDriver(
        Scheduler scheduler, FrameworkInfo framework, Collection<String> suppressed, String master, Credential credential) {
        this.scheduler = scheduler;
        this.framework = framework;
        this.suppressedRoles = suppressed;
        this.master = master;
        this.credential = credential;
        initialize();
    }

    public native Status reviveOffers(Collection<String> roles);
    public native Status suppressOffers(Collection<String> roles);
    public native Status updateFramework(FrameworkInfo framework, Collection<String> suppressed);
    public native Status updateFrameworkWithConstraints(
        FrameworkInfo framework, Collection<String> suppressed, OfferConstraints constraints);

    private native void initialize();
    public native Status start();
    public native Status stop(boolean failover);
    public native Status abort();
    public native Status join();
    public native Status reviveOffers();
    public native Status suppressOffers();
    public native Status declineOffer(OfferID offer, Filters filters);

    // The interface asks for these. They are never called, and so never linked.
    public native Status run();
    public native Status stop();
    public native Status requestResources(Collection<Request> requests);
    public native Status launchTasks(Collection<OfferID> offers, Collection<TaskInfo> tasks, Filters filters);
    public native Status launchTasks(Collection<OfferID> offers, Collection<TaskInfo> tasks);
    @Deprecated public native Status launchTasks(OfferID offer, Collection<TaskInfo> tasks, Filters filters);
    @Deprecated public native Status launchTasks(OfferID offer, Collection<TaskInfo> tasks);
    public native Status killTask(TaskID task);
    public native Status acceptOffers(Collection<OfferID> offers, Collection<Offer.Operation> operations, Filters filters);
    public native Status declineOffer(OfferID offer);
    public native Status acknowledgeStatusUpdate(TaskStatus status);
    public native Status sendFrameworkMessage(ExecutorID executor, SlaveID agent, byte[] data);
    public native Status reconcileTasks(Collection<TaskStatus> statuses);
}
