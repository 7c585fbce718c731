<?php
// Reports the tests of PHPUnit to seedstorm.
//
// PHPUnit is not loaded yet, and has no option for listeners that all versions know. So this file asks for a TeamCity
// log, through a stream filter that discards it. PHPUnit calls that filter at a time when a listener can be added.

namespace Seedstorm;

use PHPUnit\Event;
use PHPUnit\Framework;
use Throwable;

const LOG_OPTION = ['--log-teamcity', 'php://filter/write=seedstorm/resource=php://memory'];

class Reporter
{
    private $running;
    private $file;

    public function __construct()
    {
        // The file stays open, because a test may replace the stream wrapper for files or set open_basedir.
        $this->file = @fopen(__DIR__ . '/sdk.jsonl', 'ae');
        $this->send('open');
        register_shutdown_function(function () {
            // A session that is left open during a test counts as a crash.
            if ($this->running === null) {
                $this->send('close');
            }
        });
    }

    public function send(string ...$fields): void
    {
        $line = "seedstorm-test\t" . COMMAND . "\tphp";
        foreach ($fields as $field) {
            $line .= "\t" . strtr(substr($field, 0, 20000), "\t\n", " \x1e");
        }
        if (is_resource($this->file)) {
            @fwrite($this->file, "$line\n");
        }
    }

    protected function start(string $name): void
    {
        if ($this->running !== $name) {
            $this->send('start', $this->running = $name);
        }
    }

    protected function end(string $status, string $name, string $message = '', string $stack = ''): void
    {
        if ($status !== 'passed' || $this->running === $name) {
            $frames = preg_grep('~/vendor/|/share/php/|^phar:~', explode("\n", $stack), PREG_GREP_INVERT);
            $this->send($status, $name, $message, implode("\n", $frames));
            $this->running = null;
        }
    }
}

// For PHPUnit 10 and later.
class Tracer extends Reporter
{
    public function trace(Event\Event $event): void
    {
        try {
            $this->observe(substr(get_class($event), strlen('PHPUnit\Event\\')), $event);
        } catch (Throwable $ignored) {
            // PHPUnit would make it a warning, which fails the run.
        }
    }

    private function observe(string $kind, Event\Event $event): void
    {
        if ($kind === 'TestRunner\ExecutionStarted') {
            $this->send('ready');
        } elseif ($kind === 'Test\PreparationStarted') {
            $this->start($this->name($event));
        } elseif ($kind === 'Test\Finished') {
            $this->end('passed', $this->name($event));
        } elseif ($kind === 'Test\Skipped' || $kind === 'Test\MarkedIncomplete') {
            $why = $kind === 'Test\Skipped' ? $event : $event->throwable();
            $this->skip($this->name($event), $why->message());
        } elseif ($kind === 'TestSuite\Skipped') {
            $this->skip($event->testSuite()->name(), $event->message());
        } elseif ($kind === 'Test\PhpunitErrorTriggered') {
            $this->end('failed', $this->name($event), $event->message());
        } elseif (preg_match('~^Test.((BeforeFirst|AfterLast)TestMethod)?(Errored|Failed)$~', $kind, $parts)) {
            $name = $parts[1] ? $event->testClassName() : $this->name($event);
            $this->end('failed', $name, $event->throwable()->description(), $event->throwable()->stackTrace());
        }
    }

    private function skip(string $name, string $why): void
    {
        $this->start($name);
        $this->end('skipped', $name, $why);
    }

    private function name(Event\Event $event): string
    {
        return preg_replace('~#(.*)~s', '[$1]', $event->test()->id());
    }
}

// For PHPUnit 9 and earlier.
class Listener extends Reporter
{
    public function startTest($test): void
    {
        $this->start($this->name($test));
    }

    public function endTest($test, $time): void
    {
        $this->end('passed', $this->name($test));
    }

    public function addError($test, $error, $time): void
    {
        $stack = \PHPUnit\Util\Filter::getFilteredStacktrace($error);
        $this->end('failed', $this->name($test), Framework\TestFailure::exceptionToString($error), $stack);
    }

    public function addFailure($test, $error, $time): void
    {
        $this->addError($test, $error, $time);
    }

    public function addSkippedTest($test, $error, $time): void
    {
        $this->end('skipped', $this->name($test), $error->getMessage());
    }

    public function addIncompleteTest($test, $error, $time): void
    {
        $this->addSkippedTest($test, $error, $time);
    }

    public function addWarning($test, $error, $time): void {}
    public function addRiskyTest($test, $error, $time): void {}
    public function startTestSuite($suite): void {}
    public function endTestSuite($suite): void {}

    private function name($test): string
    {
        if (!$test instanceof Framework\TestCase) {
            return method_exists($test, 'getName') ? $test->getName() : get_class($test);
        }
        $method = preg_replace('~ with data set (?|#(\d+)|"(.*)")$~s', '[$1]', $test->getName());
        return get_class($test) . ($method === 'tearDownAfterClass' ? '' : "::$method");
    }
}

class LogFilter extends \php_user_filter
{
    private $isAttached = false;

    public function onCreate(): bool
    {
        $_SERVER['argv'] = array_values(array_diff($_SERVER['argv'] ?? [], LOG_OPTION));
        // A test in a separate process includes all files again. PHPUnit leaves out its own script by its position.
        foreach (preg_grep('~^' . __DIR__ . '/|/phpunit/phpunit/phpunit$~', get_included_files()) as $file) {
            $GLOBALS['__PHPUNIT_ISOLATION_EXCLUDE_LIST'][] = $GLOBALS['__PHPUNIT_ISOLATION_BLACKLIST'][] = $file;
        }
        try {
            if (class_exists(Event\Facade::class, false)) {
                Event\Facade::instance()->registerTracer(new class extends Tracer implements Event\Tracer\Tracer {});
                $this->isAttached = true;
            }
        } catch (Throwable $ignored) {
            // A runner whose internals have changed must still work. Its exit code then counts.
        }
        return true;
    }

    public function filter($in, $out, &$consumed, $closing): int
    {
        while ($bucket = stream_bucket_make_writeable($in)) {
            $consumed += $bucket->datalen;
        }
        foreach ($this->isAttached ? [] : array_column(debug_backtrace(), 'object') as $caller) {
            if ($caller instanceof Framework\TestResult) {
                $caller->addListener($listener = new class extends Listener implements Framework\TestListener {});
                $this->isAttached = true;
                $listener->send('ready');
                break;
            }
        }
        return PSFS_PASS_ON;
    }
}

// Whether the user may have asked for a TeamCity log, of which PHPUnit writes only one.
function hasOwnLog(array $arguments): bool
{
    foreach (preg_replace('~^(--conf\w*=|-c)~', '', array_merge(['.'], $arguments)) as $path) {
        foreach ([$path, "$path/phpunit.xml", "$path/phpunit.xml.dist", "$path/phpunit.dist.xml"] as $file) {
            if (strpos($file, '.xml') && @is_file($file) && strpos(@file_get_contents($file), 'teamcity')) {
                return true;
            }
        }
    }
    return (bool) preg_grep('~^--log-t~', $arguments);
}

// Hides the hook from the programs that the tests start.
function claim(): void
{
    $directories = array_diff(explode(':', (string) getenv('PHP_INI_SCAN_DIR')), [__DIR__]);
    $original = $directories === [''] ? null : implode(':', $directories);
    foreach (['SEEDSTORM_SUITE' => null, 'PHP_INI_SCAN_DIR' => $original] as $name => $value) {
        putenv($value === null ? $name : "$name=$value");
        unset($_SERVER[$name], $_ENV[$name]);
        if ($value !== null) {
            $_SERVER[$name] = $_ENV[$name] = $value;
        }
    }
}

function install(): void
{
    if (!function_exists('putenv') || hasOwnLog($_SERVER['argv'])) {
        return;
    }
    define('Seedstorm\COMMAND', (int) $_SERVER['SEEDSTORM_SUITE']);
    claim();
    stream_filter_register('seedstorm', LogFilter::class);
    array_splice($_SERVER['argv'], array_search('--', $_SERVER['argv']) ?: count($_SERVER['argv']), 0, LOG_OPTION);
}

install();
