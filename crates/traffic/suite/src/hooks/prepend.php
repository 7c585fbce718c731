<?php
// Runs before every PHP script of a test command, so it defines nothing and must parse in any version of PHP.
if (
    PHP_SAPI === 'cli' && PHP_VERSION_ID >= 70200 && isset($_SERVER['SEEDSTORM_SUITE'], $_SERVER['argv'][0])
    && preg_match('~(^|/)phpunit[-.\d]*(\.phar)?$~', $_SERVER['argv'][0])
) {
    require_once __DIR__ . '/phpunit.php';
}
